// Runs the planner away from the page, so that a large cluster does not freeze it.
import './environment.ts';
import { preview, type Preview, type Question } from './preview.ts';

export type Answer = { readonly preview: Preview } | { readonly refusal: string };

function answer(question: Question): Answer {
  try {
    return { preview: preview(question) };
  } catch (error) {
    return { refusal: error instanceof Error ? error.message : String(error) };
  }
}

addEventListener('message', ({ data }: MessageEvent<Question>) => postMessage(answer(data), {}));
