export { WhatIfCluster, type WhatIfChange, type WhatIfMove, type WhatIfObserver } from './cluster.ts';
export { EventRefused, type WhatIfAction, type WhatIfRows } from './events.ts';
export { outageText, type Outage } from './outages.ts';
export * from './simulate.ts';
