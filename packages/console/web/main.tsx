import 'uplot/dist/uPlot.min.css';
import './styles/base.css';
import './styles/layout.css';
import './styles/components.css';
import './styles/store.css';
import { render } from 'preact';
import { App } from './app.js';

// A file that misses the drop zone must not be opened in place of the console.
for (const type of ['dragover', 'drop']) addEventListener(type, (event) => event.preventDefault());

render(<App />, document.getElementById('app') ?? document.body);
