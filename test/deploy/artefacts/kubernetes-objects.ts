/** The fields of the objects of Kubernetes that the stand-in for the kubelet reads. */

export interface Metadata {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly deletionTimestamp?: string;
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string; readonly scheme: "HTTP" | "HTTPS" };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

export interface ContainerSpec {
  readonly name: string;
  readonly command: readonly string[];
  readonly env: readonly { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  readonly ports?: readonly { name: string; containerPort: number }[];
  readonly volumeMounts?: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
}

export interface Projection {
  readonly secret?: { name: string; optional?: boolean; items?: readonly { key: string; path: string }[] };
  readonly configMap?: { name: string };
  readonly serviceAccountToken?: { path: string };
}

export interface Volume {
  readonly name: string;
  readonly persistentVolumeClaim?: { claimName: string };
  readonly emptyDir?: object;
  readonly configMap?: { name: string; defaultMode: number };
  readonly secret?: { secretName: string; defaultMode: number };
  readonly projected?: { sources: readonly Projection[]; defaultMode: number };
}

export interface Pod {
  readonly metadata: Metadata;
  readonly spec: {
    readonly nodeName?: string;
    readonly serviceAccountName: string;
    readonly restartPolicy: "Always" | "Never";
    readonly terminationGracePeriodSeconds: number;
    readonly securityContext: { runAsUser: number; runAsGroup: number; fsGroup: number };
    readonly initContainers?: readonly ContainerSpec[];
    readonly containers: readonly [ContainerSpec];
    readonly volumes?: readonly Volume[];
  };
}

export interface Claim {
  readonly metadata: Metadata;
  readonly spec: {
    readonly accessModes: readonly string[];
    readonly resources: { requests: object };
    readonly volumeName?: string;
  };
}

export interface Service {
  readonly metadata: Metadata;
  readonly spec: {
    readonly clusterIP: string;
    readonly ports: readonly [{ name: string; port: number }, ...{ name: string; port: number }[]];
  };
}

export interface EndpointSlice {
  readonly metadata: Metadata;
  readonly endpoints:
    | readonly { addresses: readonly [string]; hostname?: string; conditions: { ready: boolean } }[]
    | null;
}
