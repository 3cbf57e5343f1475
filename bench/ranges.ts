/** The same as `npm run bench -- ranges`. */
import './main.ts';
