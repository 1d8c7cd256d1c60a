export type { WhatIfChange, WhatIfObserver } from './changes.ts';
export { WhatIfCluster, type WhatIfMove } from './cluster.ts';
export { EventRefused, type WhatIfAction, type WhatIfRows } from './events.ts';
export * from './simulate.ts';
