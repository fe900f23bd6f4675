// npm run verify:types: checks the four TypeScript projects in one process.
import { TypeChecker } from './type-checker.ts';

const checker = new TypeChecker();
const library = checker.check('tsconfig.json');
const results = [
  library,
  // This project includes the library again, with looser options.
  checker.check('tsconfig.dev.json', library.files),
  checker.check('tsconfig.pure.json'),
  checker.check('src/inspector/page/tsconfig.json'),
];
const errors = results.map((result) => result.errors).join('');
process.stdout.write(errors);
process.exitCode = errors === '' ? 0 : 1;
