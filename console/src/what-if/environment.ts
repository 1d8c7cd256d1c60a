// Prepares the worker for the package's reader of events. It must be imported before that reader.
import { config } from 'zod';

// The content security policy forbids the compiled checks of zod.
config({ jitless: true });

// The limits of labels and reasons are in bytes, which the package counts with Node's function.
const encoder = new TextEncoder();
Object.assign(globalThis, { Buffer: { byteLength: (text: string): number => encoder.encode(text).length } });
