// The checks of the options that every kind of broker has, whether it is a kit's, an agent or a worker.
import { CONNECTION_RULES } from './connection-options.ts';
import { DURATION, FLAG, OBJECT, required, TEXT, wholeNumber } from './option-checks.ts';

export const BROKER_RULES = {
  id: required(TEXT),
  zone: TEXT,
  weight: wholeNumber(1, 1_000),
  labels: OBJECT,
  reportDeath: FLAG,
  timeoutMs: DURATION,
  random: OBJECT,
  ...CONNECTION_RULES,
};
