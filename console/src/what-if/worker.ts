// Runs the planner away from the page, so that a large cluster does not freeze it.
import './environment.ts';
import { preview, type Preview, type Question } from './preview.ts';

export type Answer = { readonly preview: Preview } | { readonly refusal: string };

/** How many steps have been simulated so far. */
export interface Progress {
  readonly steps: number;
}

const STEPS_PER_REPORT = 1_000;

function answer(question: Question): Answer {
  let steps = 0;
  const onStep = (): void => {
    if (++steps % STEPS_PER_REPORT === 0) postMessage({ steps } satisfies Progress, {});
  };
  try {
    return { preview: preview(question, onStep) };
  } catch (error) {
    return { refusal: error instanceof Error ? error.message : String(error) };
  }
}

addEventListener('message', ({ data }: MessageEvent<Question>) => postMessage(answer(data), {}));
