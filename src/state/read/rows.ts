import { layoutFields, pendingFields, policyFields, stopFields } from '../../../placement/model/index.ts';
import { createColumnReader } from '../snapshot/columns.ts';
import { historyFields } from '../tables/history-row.ts';
import { createRowReader } from './table.ts';
import { tokenRowFields } from '../tables/tokens.ts';
import {
  assignmentRowFields,
  brokerRowFields,
  originFields,
  layoutPartFields,
  resourceRowFields,
  stagedPartFields,
} from '../types.ts';

export const readPolicy = createRowReader(policyFields);
export const readLayout = createRowReader(layoutFields);
export const readLayoutPart = createRowReader(layoutPartFields);
export const readEvent = createRowReader(pendingFields);
export const readStagedPart = createRowReader(stagedPartFields);

/** Readers of the rows of the state. */
export const readBrokerRow = createRowReader(brokerRowFields);
export const readResourceRow = createRowReader(resourceRowFields);
export const readTokenRow = createRowReader(tokenRowFields);
export const readAssignmentBlock = createColumnReader(assignmentRowFields);
export const readAssignmentRow = createRowReader(assignmentRowFields);
export const readHistoryRow = createRowReader(historyFields);
export const readStop = createRowReader(stopFields);
export const readOrigin = createRowReader(originFields);
