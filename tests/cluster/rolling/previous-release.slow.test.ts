import { testOldClients } from './old-clients.ts';
import { testPlannersInTurn } from './planners.ts';
import { testRollingUpgrade } from './with-service.ts';

testRollingUpgrade();
testPlannersInTurn();
testOldClients();
