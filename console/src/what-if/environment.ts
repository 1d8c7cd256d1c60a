// The content security policy forbids zod's compiled checks. This must be imported before any schema is.
import { config } from 'zod';

config({ jitless: true });
