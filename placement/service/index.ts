export * from './back-off.ts';
export * from './blame.ts';
export * from './deploy.ts';
export * from './failing-releases.ts';
export * from './services.ts';
export * from './spare.ts';
export * from './standing.ts';
export * from './trial.ts';
