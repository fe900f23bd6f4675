// A NestJS application whose provider opens the cluster, and closes it at shutdown.
import { Controller, Get, Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { openCluster } from 'coxswain/cluster';
import { exercise } from './exercise.js';
import { startJobs } from './jobs.js';
import { Tickets } from './machines.js';

@Injectable()
class ClusterService {
  readonly opening = openCluster({ machines: { tickets: Tickets } });

  async onModuleInit() {
    startJobs(await this.opening);
  }

  async onApplicationShutdown() {
    await (await this.opening).close();
    console.log('the cluster is closed');
  }
}

@Controller('api')
class ApiController {
  readonly #service: ClusterService;

  constructor(service: ClusterService) {
    this.#service = service;
  }

  @Get()
  async get() {
    return exercise(await this.#service.opening);
  }
}

@Module({ controllers: [ApiController], providers: [ClusterService] })
class AppModule {}

const app = await NestFactory.create(AppModule);
await app.enableShutdownHooks().listen(Number(process.env['PORT']), '127.0.0.1');
