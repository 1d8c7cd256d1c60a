#!/usr/bin/env -S NODE_OPTIONS=--no-inspect node --max-semi-space-size=8
// A small young generation keeps garbage collection short. It blocks the event loop, and with it Raft, longer
// than anything else. NODE_OPTIONS is replaced, because it could open an inspector or load code.
import { loadBundle } from './platform/bundle.ts';
import type * as program from './program.ts';

type Program = typeof program;

const { run }: Program = import.meta.filename.endsWith('.ts')
  ? await import('./program.ts')
  : (loadBundle(`${import.meta.dirname}/bundle/program.cjs`) as Program);
await run();
