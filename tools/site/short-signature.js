// Shows `defineMachine` in the API reference with one short signature. Its real signatures have up
// to 15 type parameters, which serve inference and would fill the first screen of its page.
import { ReferenceType, Renderer } from 'typedoc';

export function load(app) {
  app.renderer.on(Renderer.EVENT_BEGIN, ({ project }) => {
    const find = (name) => project.getChildByName(['coxswain', name]);
    const linkTo = (name) => ReferenceType.createResolvedReference(name, find(name), project);
    const defineMachine = find('defineMachine');
    const [signature] = defineMachine.signatures;
    signature.typeParameters = undefined;
    signature.parameters[0].type = linkTo('MachineDefinition');
    signature.type = linkTo('DefinedMachine');
    defineMachine.signatures = [signature];
    defineMachine.comment = undefined;
  });
}
