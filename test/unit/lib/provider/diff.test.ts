import { diffParts } from "../../../../lib/provider/diff";

test("a diff has the path of each changed value, as Pulumi writes it", () => {
  const old = {
    services: { store: { image: "a", environment: { A: "1", "b.c": "1" } }, worker: {} },
    networks: { default: null },
    __hidden: { a: 1 },
  };
  const next = {
    services: { store: { image: "a", environment: { A: "2", "b.c": "2" }, ports: [1] } },
    networks: { default: { name: "shop" } },
    __hidden: { a: 2 },
  };
  expect(diffParts(["services", "networks", "__hidden"], old, next)).toEqual({
    "services.store.environment.A": "update",
    'services.store.environment["b.c"]': "update",
    "services.store.ports": "add",
    "services.worker": "delete",
    "networks.default": "update",
    __hidden: "update",
  });
});
