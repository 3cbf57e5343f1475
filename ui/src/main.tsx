import 'uplot/dist/uPlot.min.css';
import './styles/base.css';
import './styles/shell.css';
import './styles/parts.css';
import './styles/pages.css';
import './styles/keys.css';
import './styles/collections.css';
import './styles/memory.css';
import './styles/console.css';
import './styles/users.css';
import './styles/audit.css';
import './styles/simulator.css';
import { render } from 'preact';
import { App } from './app.tsx';
import { follow } from './live.ts';

document.getElementById('fallback')?.remove();
void follow();
render(<App />, document.body);
