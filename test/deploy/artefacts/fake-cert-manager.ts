import { createAuthority, createKey, type Holder, issueCertificate } from "../../../src/cli/certs/certificate.ts";
import { BROKER_URI_PREFIX } from "../../../src/wire/tls/certificate-names.ts";
import type { ControlPlane } from "./control-plane.ts";
import { run } from "./tools.ts";

interface Certificate {
  readonly spec: {
    secretName: string;
    commonName: string;
    isCA?: boolean;
    uris?: readonly string[];
    dnsNames?: readonly string[];
  };
}

/**
 * Lets Kubernetes accept the objects of cert-manager. The result makes the missing Secrets of a namespace's
 * Certificates, with the names that they order.
 */
export async function fakeCertManager(api: ControlPlane): Promise<(namespace: string) => Promise<void>> {
  for (const kind of ["Certificate", "Issuer"]) {
    const plural = `${kind.toLowerCase()}s`;
    const version = {
      name: "v1",
      served: true,
      storage: true,
      schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
    };
    const spec = { group: "cert-manager.io", scope: "Namespaced", names: { kind, plural }, versions: [version] };
    await api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
      metadata: { name: `${plural}.cert-manager.io` },
      spec,
    });
  }
  await run(["kubectl", "wait", "--for=condition=Established", "crd", "--all"]);
  const validity = { startMs: Date.now() - 60_000, expiresMs: Date.now() + 365 * 86_400_000 };
  const authority = await createAuthority(validity);
  return async (namespace) => {
    const secrets = `/api/v1/namespaces/${namespace}/secrets`;
    for (const { spec } of await api.list<Certificate>(
      `/apis/cert-manager.io/v1/namespaces/${namespace}/certificates`,
    )) {
      if (spec.isCA || (await api.call("GET", `${secrets}/${spec.secretName}`)) !== undefined) continue;
      const nodeId = spec.uris?.[0]?.replace(BROKER_URI_PREFIX, "");
      const holder: Holder = nodeId
        ? { kind: "broker", nodeId: Number(nodeId), hosts: spec.dnsNames ?? [], coversMachine: spec.uris?.length === 2 }
        : { kind: "user", name: spec.commonName };
      const key = createKey();
      const stringData = {
        "tls.key": key,
        "tls.crt": await issueCertificate({ authority, holder, keyOf: key, validity }),
        "ca.crt": authority.certificate,
      };
      await api.call("POST", secrets, { metadata: { name: spec.secretName }, stringData });
    }
  };
}
