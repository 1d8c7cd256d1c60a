import {
  assignmentFields,
  layoutFields,
  pendingFields,
  policyFields,
  stopFields,
} from '../../../placement/model/index.ts';
import { columnReaderOf } from '../snapshot/columns.ts';
import { historyFields } from '../tables/history-row.ts';
import { readerOf } from './table.ts';
import { tokenRowFields } from '../tables/tokens.ts';
import {
  assignmentRowFields,
  brokerRowFields,
  importedBrokerFields,
  importedResourceFields,
  originFields,
  layoutPartFields,
  resourceRowFields,
} from '../types.ts';

export const readPolicy = readerOf(policyFields);
export const readLayout = readerOf(layoutFields);
export const readLayoutPart = readerOf(layoutPartFields);
export const readEvent = readerOf(pendingFields);

/** Readers of the rows of an import, which have the fields of the cluster file. */
export const readBroker = readerOf(importedBrokerFields);
export const readResource = readerOf(importedResourceFields);
export const readAssignment = readerOf(assignmentFields);

/** Readers of the rows of the state. */
export const readBrokerRow = readerOf(brokerRowFields);
export const readResourceRow = readerOf(resourceRowFields);
export const readTokenRow = readerOf(tokenRowFields);
export const readAssignmentBlock = columnReaderOf(assignmentRowFields);
export const readAssignmentRow = readerOf(assignmentRowFields);
export const readHistoryRow = readerOf(historyFields);
export const readStop = readerOf(stopFields);
export const readOrigin = readerOf(originFields);
