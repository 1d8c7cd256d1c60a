/** The exports of `evenkeel/cluster-file`. Other folders of the source import `index.ts`, which has more. */
export type { ClusterFile } from '../../placement/model/index.ts';
export type { WhatIfEvent } from '../../placement/index.ts';
export { EvenkeelError } from '../errors.ts';
export { parseEvents } from './events/parse.ts';
export { parseClusterFile } from './parse.ts';
