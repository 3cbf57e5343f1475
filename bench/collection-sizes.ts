/** The same as `npm run bench -- collection-sizes`. */
import './main.ts';
