#!/usr/bin/env node
import { createRequire } from 'node:module';
import type * as program from './program.ts';

type Program = typeof program;

// A build runs the bundle, which loads much faster than the hundreds of files that it is made of.
const { run }: Program = import.meta.filename.endsWith('.ts')
  ? await import('./program.ts')
  : (createRequire(import.meta.url)('./bundle/program.cjs') as Program);
await run();
