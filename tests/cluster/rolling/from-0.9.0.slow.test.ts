import { testClientsOf } from './old-clients.ts';
import { testPlannersBeside } from './planners.ts';
import { testUpgradeFrom } from './with-service.ts';

testUpgradeFrom('0.9.0', 7);
testPlannersBeside('0.9.0', 7);
testClientsOf('0.9.0');
