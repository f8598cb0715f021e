{id: web, instances: 2, cpus: 0.2, mem: 32,
 container: {docker: {image: docker.io/nginx, network: BRIDGE, portMappings: [{containerPort: 80}]}}}
