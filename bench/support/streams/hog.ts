// Keeps a core and the disk busy: it computes, and writes and syncs 64 MiB, in turns. The argument is a file to write.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';

for (;;) writeFileSync(process.argv[2] ?? '', randomBytes(64 * 2 ** 20), { flush: true });
