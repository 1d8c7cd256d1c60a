import type {
  Assignment,
  Broker,
  Cause,
  LayoutHeader,
  Policy,
  Resource,
  Step,
  Stop,
} from '../model/index.ts';

/** One write to a simulated cluster. */
export type WhatIfChange =
  | { readonly kind: 'broker'; readonly broker: Broker; readonly previous?: Broker | undefined }
  | { readonly kind: 'brokerRemoved'; readonly id: string }
  | { readonly kind: 'resource'; readonly resource: Resource; readonly previous?: Resource | undefined }
  | { readonly kind: 'resourceRemoved'; readonly resource: string }
  | { readonly kind: 'renamed'; readonly previous: Resource; readonly to: string }
  | { readonly kind: 'policy'; readonly policy: Policy; readonly previous?: Policy }
  | {
      readonly kind: 'stops';
      readonly stops: readonly Stop[];
      readonly previous: readonly Stop[];
      readonly because: readonly Cause[];
    }
  | { readonly kind: 'layout'; readonly layout: LayoutHeader }
  | { readonly kind: 'approve' | 'discard' | 'rebalance' }
  | { readonly kind: 'step'; readonly step: Step; readonly previous: Assignment | undefined }
  | { readonly kind: 'report'; readonly inSync: readonly string[]; readonly previous: Assignment };

/** Hears of each write, with the cluster time in ms. */
export type WhatIfObserver = (change: WhatIfChange, timeMs: number) => void;
