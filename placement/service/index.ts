export * from './back-off.ts';
export * from './preference.ts';
export * from './spare.ts';
export * from './trial.ts';
export * from './rollout.ts';
