package io.aiven.kafka.tieredstorage.storage.filesystem;

import io.aiven.kafka.tieredstorage.storage.BytesRange;
import io.aiven.kafka.tieredstorage.storage.KeyNotFoundException;
import io.aiven.kafka.tieredstorage.storage.ObjectKey;
import io.aiven.kafka.tieredstorage.storage.StorageBackend;
import io.aiven.kafka.tieredstorage.storage.StorageBackendException;
import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.commons.io.IOUtils;
import org.apache.commons.io.input.BoundedInputStream;

/**
 * Stands in for the plug-in's back end of this name, which is not on Maven Central; moldau refuses a class that it does not know.
 * Like moldau's, it syncs each object.
 */
public class FileSystemStorage implements StorageBackend {
    private Path root;

    public void configure(Map<String, ?> settings) {
        root = Path.of((String) settings.get("root"));
    }

    public long upload(InputStream in, ObjectKey key) throws StorageBackendException {
        Path path = root.resolve(key.value());
        path.getParent().toFile().mkdirs();
        try (FileOutputStream out = new FileOutputStream(path.toFile())) {
            long bytes = IOUtils.copyLarge(in, out, new byte[256 << 10]);
            out.getChannel().force(false);
            return bytes;
        } catch (IOException e) {
            throw new StorageBackendException("cannot write " + path, e);
        }
    }

    public InputStream fetch(ObjectKey key) throws StorageBackendException {
        try {
            return new FileInputStream(root.resolve(key.value()).toFile());
        } catch (FileNotFoundException e) {
            throw new KeyNotFoundException(this, key, e);
        }
    }

    public InputStream fetch(ObjectKey key, BytesRange range) throws StorageBackendException {
        try {
            InputStream in = fetch(key);
            in.skipNBytes(range.firstPosition());
            return BoundedInputStream.builder().setInputStream(in).setMaxCount(range.size()).get();
        } catch (IOException e) {
            throw new StorageBackendException("cannot read " + key.value(), e);
        }
    }

    public void delete(ObjectKey key) throws StorageBackendException {
        try {
            Files.deleteIfExists(root.resolve(key.value()));
        } catch (IOException e) {
            throw new StorageBackendException("cannot delete " + key.value(), e);
        }
    }
}
