import { layoutFields, pendingFields, policyFields, stopFields } from '../../../placement/model/index.ts';
import { columnReaderOf } from '../snapshot/columns.ts';
import { historyFields } from '../tables/history-row.ts';
import { readerOf } from './table.ts';
import { tokenRowFields } from '../tables/tokens.ts';
import {
  assignmentRowFields,
  brokerRowFields,
  originFields,
  layoutPartFields,
  resourceRowFields,
  stagedPartFields,
} from '../types.ts';

export const readPolicy = readerOf(policyFields);
export const readLayout = readerOf(layoutFields);
export const readLayoutPart = readerOf(layoutPartFields);
export const readEvent = readerOf(pendingFields);
export const readStagedPart = readerOf(stagedPartFields);

/** Readers of the rows of the state. */
export const readBrokerRow = readerOf(brokerRowFields);
export const readResourceRow = readerOf(resourceRowFields);
export const readTokenRow = readerOf(tokenRowFields);
export const readAssignmentBlock = columnReaderOf(assignmentRowFields);
export const readAssignmentRow = readerOf(assignmentRowFields);
export const readHistoryRow = readerOf(historyFields);
export const readStop = readerOf(stopFields);
export const readOrigin = readerOf(originFields);
