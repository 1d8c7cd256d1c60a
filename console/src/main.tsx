import { render } from 'preact';

render(<h1>evenkeel</h1>, document.body);
