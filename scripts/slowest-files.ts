import type { Reporter, TestModule } from 'vitest/node';

const SHOWN = 15;

/** Ends the run of a suite with the files that took longest. */
export class SlowestFiles implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length <= SHOWN) return;
    const lines = modules
      .map((module) => ({ file: module.relativeModuleId, seconds: module.diagnostic().duration / 1_000 }))
      .sort((a, b) => b.seconds - a.seconds)
      .slice(0, SHOWN)
      .map(({ file, seconds }) => `${seconds.toFixed(1).padStart(7)}  ${file}\n`);
    process.stdout.write(`seconds  slowest files\n${lines.join('')}`);
  }
}
