import { render } from 'preact';
import { connect } from './data/session.ts';
import { App } from './shell/app.tsx';
import { restoreTheme } from './shell/theme.tsx';
import './styles/base.css';
import './styles/shell.css';
import './styles/parts.css';
import './styles/table.css';
import './styles/health.css';
import './styles/heat.css';
import './styles/pages.css';

document.getElementById('not-loaded')?.remove();
restoreTheme();
connect(null);
render(<App />, document.body);
