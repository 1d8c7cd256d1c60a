export { checkHealth } from './check-health.ts';
export { listDismissible } from './kept.ts';
export {
  askMembers,
  MEMBER_TIMEOUT_MS,
  memberRowSchema,
  serveNodeStatus,
  type MemberRow,
} from './member-status.ts';
export { failingChecks, SCRAPED_CHECKS } from './scraped.ts';
export { checkSchema, type HealthCheck } from './check.ts';
export type { CheckName } from './table.ts';
