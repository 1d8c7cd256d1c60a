// Writes the bytecode of every file of the bundle in the given folder, for `loadBundle`.
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';

const [folder] = process.argv.slice(2);
const { bytecodePath, compile } = await import(pathToFileURL(join(folder, '../platform/bundle.js')).href);

const files = readdirSync(folder).flatMap((name) => (name.endsWith('.cjs') ? [join(folder, name)] : []));
// V8 would compile each function only when it is first called. The bytecode names the flags, so set this one back.
setFlagsFromString('--no-lazy');
const scripts = files.map((file) => compile(file));
setFlagsFromString('--lazy');
for (const [i, file] of files.entries()) writeFileSync(bytecodePath(file), scripts[i].createCachedData());
