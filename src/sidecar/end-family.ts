// The program that the watchdog of `family.ts` runs once its sidecar has died. Its argument is the command's process id.
import { endFamily, MARK_VARIABLE } from './processes.ts';

process.exitCode = endFamily(process.env[MARK_VARIABLE]!, Number(process.argv[2])) ? 0 : 1;
