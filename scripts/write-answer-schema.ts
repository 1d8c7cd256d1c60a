// Writes docs/cli.schema.json, which the package ships.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { answerSchema } from './answer-schema.ts';

const DOCS = join(import.meta.dirname, '..', 'docs');

mkdirSync(DOCS, { recursive: true });
writeFileSync(join(DOCS, 'cli.schema.json'), await answerSchema());
