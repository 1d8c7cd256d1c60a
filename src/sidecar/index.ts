export type { SidecarOptions } from './options.ts';
export { startSidecar } from './sidecar.ts';
