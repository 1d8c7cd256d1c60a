import { render } from 'preact';
import { connect } from './data/session.ts';
import { App } from './shell/app.tsx';
import './styles/base.css';
import './styles/shell.css';
import './styles/parts.css';
import './styles/heat.css';
import './styles/pages.css';

connect(null);
render(<App />, document.body);
