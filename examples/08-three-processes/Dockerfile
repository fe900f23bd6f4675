# docker build -f examples/08-three-processes/Dockerfile -t configuration .
FROM node:26-slim AS build
WORKDIR /coxswain
COPY . .
RUN npm ci && npm pack

FROM node:26-slim
COPY --from=build /coxswain/coxswain-*.tgz /tmp/
RUN npm install --global /tmp/coxswain-*.tgz && mkdir /data && chown node /data
USER node
# The member creates a folder below the mount point, because a new volume may hold lost+found.
ENV COXSWAIN_DATA=/data/member
# [::] takes IPv4, too. A machine whose kernel has no IPv6 needs 0.0.0.0.
ENV COXSWAIN_LISTEN=[::]:7400 COXSWAIN_HTTP=[::]:7480
# Without npx or a shell in between, the member receives SIGTERM itself.
ENTRYPOINT ["coxswain"]
CMD ["serve"]
